import { posix } from "node:path";

/**
 * Replaces each link to a file outside `docs`, which a package lacks, with that file's path. `page`
 * is relative to `docs`.
 */
export function unlinkSourceFiles(page: string, text: string): string {
  const link = /\[([^[\]]*)\]\((\.\.\/[^)#]*)[^)]*\)/g;
  return text.replace(link, (original, label: string, target: string) => {
    const path = posix.join("docs", posix.dirname(page), target);
    return path.startsWith("docs/") ? original : `${label} (\`${path}\` in the source tree)`;
  });
}
