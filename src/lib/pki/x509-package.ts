/**
 * Import @peculiar/x509 only through this module. Otherwise, the bundler may load the library
 * before the polyfill that it needs.
 */
import "./reflection.ts";

export * from "@peculiar/x509";
