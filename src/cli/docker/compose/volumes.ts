const PROPAGATIONS = new Set(["private", "rprivate", "shared", "rshared", "slave", "rslave"]);
/** Consistency options, which apply only to Docker on other operating systems. */
const CONSISTENCIES = new Set(["consistent", "cached", "delegated", "default"]);

interface Volume {
  readonly type: "volume" | "bind";
  readonly source?: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly bind?: { readonly propagation: string };
  readonly volume?: { readonly nocopy: boolean };
}

/**
 * Parses `TARGET`, `SOURCE:TARGET` or `SOURCE:TARGET:OPTIONS`. A source that starts with `.`, `/`
 * or `~` is a bind mount; any other is a named volume.
 */
export function parseShortVolume(text: string): Volume {
  const [first = "", second, options = "", more] = text.split(":");
  if (first === "" || second === "" || more !== undefined)
    throw new Error(`must be SOURCE:TARGET or SOURCE:TARGET:ro, not ${JSON.stringify(text)}`);
  if (second === undefined) return { type: "volume", target: first };
  let volume: Volume = {
    type: /^[./~]/.test(first) ? "bind" : "volume",
    source: first,
    target: second,
  };
  for (const option of options.split(",").filter((each) => each !== "")) {
    if (option === "ro") volume = { ...volume, read_only: true };
    else if (option === "nocopy") volume = { ...volume, volume: { nocopy: true } };
    else if (PROPAGATIONS.has(option)) volume = { ...volume, bind: { propagation: option } };
    else if (option !== "rw" && option !== "z" && option !== "Z" && !CONSISTENCIES.has(option))
      throw new Error(`unknown option ${option} of a volume`);
  }
  return volume;
}
