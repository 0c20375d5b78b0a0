// ./check runs this from the root of the repository.

import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

const testRunner = { from: "package", package: "node:test", name: ["test", "describe"] };

export default defineConfig(js.configs.recommended, ts.configs.strictTypeChecked, {
  languageOptions: { parserOptions: { projectService: true } },
  rules: {
    "max-len": ["error", 100],
    "@typescript-eslint/no-floating-promises": ["error", { allowForKnownSafeCalls: [testRunner] }],
    "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
  },
});
