#!/usr/bin/env node
// Counts visits in PostgreSQL. Usage: shop serve | migrate | check
const { execFile } = require("node:child_process");
const { pbkdf2 } = require("node:crypto");
const { createServer } = require("node:http");
const { hostname } = require("node:os");
const { promisify } = require("node:util");

const PORT = 8080;

async function query(sql) {
  return (await promisify(execFile)("psql", ["-qAtc", sql])).stdout.trim();
}

async function respond(request, response) {
  if (request.url === "/health") return response.end("ok\n");
  if (request.url === "/work")
    return pbkdf2("secret", "salt", 100_000, 32, "sha256", () => response.end("done\n"));
  try {
    const visit = await query("INSERT INTO visits DEFAULT VALUES RETURNING id");
    response.end(`Visit ${visit}, served by ${hostname()}\n`);
  } catch (error) {
    console.error(error.message);
    response.writeHead(503).end();
  }
}

const commands = {
  serve() {
    const server = createServer(respond).listen(PORT);
    // Finish the requests in progress, so that an update loses none.
    process.on("SIGTERM", () => server.close());
  },
  migrate: () => query("CREATE TABLE IF NOT EXISTS visits (id serial PRIMARY KEY)"),
  check: () => fetch(`http://127.0.0.1:${PORT}/health`),
};
commands[process.argv[2]]();
