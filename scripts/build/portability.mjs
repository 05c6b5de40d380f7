// What the scripts do differently on Windows, where only the client package is supported. Uses only
// Node built-ins, since nothing may be installed yet.
import { basename } from "node:path";

/** On Windows, points to WSL and exits with `status`. */
export function exitOnWindows(status = 1) {
  if (process.platform !== "win32") return;
  process.stderr.write(
    "kvorum: the agent, the command line and the tests do not run on Windows. Clone and run " +
      'Kvorum in WSL ("wsl --install"). Only "npm run pack:client" works here.\n',
  );
  process.exit(status);
}

/**
 * Returns the program and the arguments that run npm. Prefers the npm that started this script,
 * because on Windows `npm` is a batch file, which only a shell can run.
 */
export function getNpmCommand(args) {
  const script = process.env.npm_execpath ?? "";
  return basename(script) === "npm-cli.js" ? [process.execPath, [script, ...args]] : ["npm", args];
}
