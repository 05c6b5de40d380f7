/**
 * Loads the polyfill that @peculiar/x509 needs at load time. The bundler emits local modules before
 * packages, so importing the polyfill from this separate module guarantees that it loads first.
 */
import "reflect-metadata";
