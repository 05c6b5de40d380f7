const BACKSPACE = "\x7f";
const CTRL_C = "\x03";

/**
 * Echoes and edits a line of input, as a kernel's TTY would, for a command that has none. Returns
 * the handler for typed text. `submit` receives each finished line with its newline.
 */
export function createLineInput(
  echo: (text: string) => void,
  submit: (line: string) => void,
): (typed: string) => void {
  let line: string[] = [];
  return (typed) => {
    // Arrow and function keys send escape sequences, which such a command does not understand.
    if (typed.startsWith("\x1b")) return;
    for (const char of typed) {
      if (char === "\r" || char === CTRL_C) {
        echo("\n");
        submit(`${char === CTRL_C ? "" : line.join("")}\n`);
        line = [];
      } else if (char === BACKSPACE) {
        if (line.pop() !== undefined) echo("\b \b");
      } else if (char >= " ") {
        line.push(char);
        echo(char);
      }
    }
  };
}
