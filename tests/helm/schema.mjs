// Validates the objects of cert-manager on standard input. tests/helm/schema runs it beside npm's packages.
import { readFileSync } from 'node:fs';
import * as models from '@kubernetes-models/cert-manager/cert-manager.io/v1';
import { loadAll } from 'js-yaml';

for (const object of loadAll(readFileSync(0, 'utf8'))) {
  console.log(object.kind, object.metadata.name);
  new models[object.kind](object).validate();
}
