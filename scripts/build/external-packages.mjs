/**
 * Packages that contain native code and therefore stay outside the bundle. The build inlines every
 * other package, so add new ones to `devDependencies`, which users do not install.
 */
export const EXTERNAL_PACKAGES = ["level", "koffi", "msgpackr-extract"];
