/** @peculiar/x509 needs it when it is read. A module of its own, since the build moves the code of a package behind that of its neighbours. */
import "reflect-metadata";
