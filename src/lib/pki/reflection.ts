/**
 * Loads the polyfill that @peculiar/x509 needs at load time. The import has its own module to
 * guarantee the load order, because the bundler emits local modules before packages.
 */
import "reflect-metadata";
