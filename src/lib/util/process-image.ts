/**
 * The image names that make a task run as a plain process. The Docker CLI adds the `latest` tag, so
 * both forms are accepted.
 */
const PROCESS_IMAGES = new Set(["process", "process:latest"]);

export function isProcessImage(image: string): boolean {
  return PROCESS_IMAGES.has(image);
}
