/**
 * Returns the bash completion script. Each shell runs the program with the command line in
 * `COMP_LINE`, like bash's `complete -C`, and reads one candidate per line. If `KVORUM_COMP_HELP`
 * is set, each candidate is followed by a tab and its description, which zsh and fish display.
 */
export const buildBashCompletion = (program: string): string =>
  `complete -o default -C ${quotePath(program)} kvorum\n`;

/** Returns the lines to add to `.zshrc`. */
export const buildZshrcSnippet = (program: string): string =>
  `autoload -U +X bashcompinit && bashcompinit\ncomplete -o default -C ${quotePath(program)} kvorum\n`;

/** Returns the `_kvorum` script for zsh's function directory. */
export const buildZshCompletion = (program: string): string => `#compdef kvorum
local -a found
found=("\${(@f)$(COMP_LINE=$LBUFFER KVORUM_COMP_HELP=1 ${quotePath(program)})}")
found=("\${(@)found//$'\\t'/:}")
[[ -n $found ]] && _describe kvorum found || _files
`;

/** Returns the script for fish's completions directory. */
export const buildFishCompletion = (program: string): string => `function __kvorum_complete
    set -lx COMP_LINE (commandline -cp)
    set -lx KVORUM_COMP_HELP 1
    set -l found (${quotePath(program)})
    if set -q found[1]
        printf '%s\\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c kvorum -f -a "(__kvorum_complete)"
`;

/** Quotes a path for bash, zsh and fish. */
function quotePath(path: string): string {
  return /^[\w./@%+-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}
