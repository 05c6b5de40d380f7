// A web server to try services with: bin/kvorum service create --name web --replicas 3 process node examples/hello-server.js
import { createServer } from "node:http";

const { PORT = "8080", HOSTNAME = "this machine" } = process.env;

const server = createServer((request, response) => {
  response.end(`Hello from ${HOSTNAME}, asked for ${request.url}\n`);
}).listen(Number(PORT), () => {
  console.log(`http://127.0.0.1:${PORT}`);
});
process.once("SIGTERM", () => server.close());
