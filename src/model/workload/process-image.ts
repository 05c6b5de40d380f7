/**
 * The image name that selects a plain process, with and without the tag that the Docker CLI adds.
 */
const PROCESS_IMAGES = new Set(["process", "process:latest"]);

export function isProcessImage(image: string): boolean {
  return PROCESS_IMAGES.has(image);
}
