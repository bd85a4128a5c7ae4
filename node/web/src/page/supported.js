// Tells a browser that is too old so. This script keeps to the syntax of 2009, which all of them read.

addEventListener('DOMContentLoaded', function () {
  // No script can test for syntax. The first of these came with Safari 15, and the second with Chrome 104.
  if (window.CSS && CSS.supports('aspect-ratio', '1') && CSS.supports('translate', '0') && isRecentOrNoFirefox()) return;
  document.documentElement.className = 'unsupported';
  // The node translates the literal, as in language.js.
  var t = String;
  var sentence = document.createElement('p');
  sentence.className = 'empty';
  sentence.textContent = t('This browser is too old for Decury. Update it, or use iOS 15, Safari 15, Firefox 115, Chrome 104 or a later one.');
  document.body.insertBefore(sentence, document.body.firstChild);
});

function isRecentOrNoFirefox() {
  var firefox = /Firefox\/(\d+)/.exec(navigator.userAgent);
  return !firefox || Number(firefox[1]) >= 115;
}
