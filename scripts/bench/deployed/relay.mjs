// One process of a bare relay, which has the hops, TLS records and syncs of a cluster and no logic.
// It serves one request at a time. Usage: relay.mjs ROLE ADDRESS CERT KEY LOG [NEXT-ADDRESS…]
import { constants, openSync, readFileSync, write } from "node:fs";
import { createServer } from "node:net";
import { connect, createServer as createTlsServer } from "node:tls";

const [role, address, certFile, keyFile, logFile, ...next] = process.argv.slice(2);
const RESPONSE = `HTTP/1.1 200 OK\r\nContent-Length: 400\r\n\r\n${"x".repeat(400)}`;
const RECORD = Buffer.alloc(200);
const GET = "G".charCodeAt(0);

const log = openSync(logFile, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
const links = next.map((host) =>
  connect({ host, port: 8300, rejectUnauthorized: false }).setNoDelay(),
);
/** The number of records that this process and each of its followers have synced. */
const synced = [0, 0, 0];
let committed = 0;
let caller;

function recordSync(server, records) {
  synced[server] += records;
  if (synced.filter((count) => count > committed).length < 2) return;
  committed += 1;
  caller.write(RECORD);
}

const { onRequest, onReply } = {
  client: {
    onRequest: (bytes) => links[0].write(bytes),
    onReply: () => caller.write(RESPONSE, "latin1"),
  },
  leader: {
    onRequest(bytes) {
      if (bytes[0] === GET) return caller.write(RECORD);
      for (const link of links) link.write(RECORD);
      write(log, RECORD, () => recordSync(2, 1));
    },
    onReply: (at, bytes) => recordSync(at, bytes.length / RECORD.length),
  },
  follower: { onRequest: (bytes) => write(log, bytes, () => caller.write(bytes)) },
}[role];

function accept(socket) {
  // The load generator resets its connection at the end of a round.
  socket.on("error", () => socket.destroy());
  socket.on("data", (bytes) => {
    caller = socket;
    onRequest(bytes);
  });
}

for (const [at, link] of links.entries()) link.on("data", (bytes) => onReply(at, bytes));
const options = { noDelay: true, cert: readFileSync(certFile), key: readFileSync(keyFile) };
const server = role === "client" ? createServer(options, accept) : createTlsServer(options, accept);
server.listen(role === "client" ? 8500 : 8300, address, () => console.log("listening"));
