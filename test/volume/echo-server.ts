// The command of the tests of forwarding. It greets with its host and its client's address, appends what it gets to a
// file, and sends that back. At the end of the client's stream, it says goodbye. It fails if there is a file `broken`.
import { appendFileSync, existsSync } from "node:fs";
import { createServer } from "node:net";

if (existsSync("broken")) process.exit(1);
createServer({ allowHalfOpen: true }, (socket) => {
  socket.write(`${process.env.HOST} ${socket.remoteAddress}\n`);
  socket.on("data", (bytes) => bytes.length < 100 && appendFileSync("received", bytes));
  socket.on("end", () => socket.end("goodbye"));
  socket.on("error", () => socket.destroy());
  socket.pipe(socket, { end: false });
}).listen(3000, "127.0.0.1");
