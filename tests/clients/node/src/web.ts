// Counts requests. The client reads KVCTL_ENDPOINTS.

import type { AddressInfo } from "node:net";
import express from "express";
import { Client } from "kvd-client";

const client = new Client();
const app = express();

app.post("/count/:name", async (request, response) => {
  const { value } = await client.increment(`visits/${request.params.name}`);
  response.type("text").send(value.toString());
});

const server = app.listen(0, "127.0.0.1", () => {
  console.log(`${(server.address() as AddressInfo).port}`);
});

// The client is not closed: once it is idle, it lets the process end.
process.once("SIGTERM", () => server.close());
