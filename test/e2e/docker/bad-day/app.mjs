// Serves /page by itself, and /orders from PostgreSQL over a new connection.
import { createServer } from "node:http";
import { connect } from "node:net";

if (process.env.RELEASE === "broken") throw new Error("this release is broken");

function encodeMessage(type, body) {
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length + 4);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(body)]);
}

async function query() {
  const socket = connect({ host: "db", port: 5432, signal: AbortSignal.timeout(8000) });
  socket.write(encodeMessage("", "\0\x03\0\0user\0postgres\0\0"));
  socket.write(encodeMessage("Q", "select 1\0"));
  socket.write(encodeMessage("X", ""));
  const answer = Buffer.concat(await socket.toArray());
  if (!answer.includes("SELECT 1")) throw new Error("the database did not answer");
}

const server = createServer(async (request, response) => {
  try {
    if (request.url === "/orders") await query();
    response.end("ok");
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen(3000);
process.on("SIGTERM", () => server.close(() => process.exit()));
