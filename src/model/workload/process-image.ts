/** The image name that asks for a plain process, also with the tag that the docker command line adds. */
const PROCESS_IMAGES = new Set(["process", "process:latest"]);

export function isProcessImage(image: string): boolean {
  return PROCESS_IMAGES.has(image);
}
