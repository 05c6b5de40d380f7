/**
 * Packages that contain native code and therefore stay outside the bundle. The build inlines every
 * other entry of `dependencies`.
 */
export const EXTERNAL_PACKAGES = ["level", "koffi", "msgpackr-extract"];
