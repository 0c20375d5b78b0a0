// An ES module that esbuild has bundled has no require(), which gRPC and this package need for the
// modules of Node. Such a bundle looks for a global one, so it gets one while this package loads.

function canRequire(): boolean {
  try {
    // eslint-disable-next-line @typescript-eslint/no-require-imports
    require("node:os");
    return true;
  } catch {
    return false;
  }
}

const isNeeded = !canRequire();
if (isNeeded) Reflect.set(globalThis, "require", process.getBuiltinModule.bind(process));

export function restoreGlobals(): void {
  if (isNeeded) Reflect.deleteProperty(globalThis, "require");
}
