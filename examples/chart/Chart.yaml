apiVersion: v2
name: shop
description: A small web server that shows a configurable greeting
version: 0.1.0
