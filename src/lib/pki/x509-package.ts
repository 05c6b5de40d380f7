/** Import @peculiar/x509 only through this module. Otherwise the bundler changes the load order. */
import "./reflection.ts";

export * from "@peculiar/x509";
