// For node --require: SIGUSR2 collects all garbage, which an idle process may otherwise keep.
require("node:v8").setFlagsFromString("--expose-gc");
const collect = require("node:vm").runInNewContext("gc");
process.on("SIGUSR2", () => {
  collect();
  console.error("Node after a collection:", JSON.stringify(process.memoryUsage()));
});
