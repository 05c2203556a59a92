// The file's size is checked before the upload, because a browser may show a broken
// connection instead of the server's rejection of a large file.
document.getElementById("file")?.addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement)) return;
  target.setCustomValidity(target.files[0]?.size > Number(target.dataset.limit) ? target.dataset.tooLarge : "");
  target.reportValidity();
});
