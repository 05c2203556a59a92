service: shop
defaults: {scope: "header:Authorization"}
