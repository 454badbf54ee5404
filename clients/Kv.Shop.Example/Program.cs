using Kv.Shop.Example;

// Without arguments, this starts the web page and three member processes. A first argument sets another port for the page.
// The page starts each member with its number, the page's port and the folder for its data.
if (args is [var number, var port, var folder])
{
    await ShopMember.RunAsync(int.Parse(number), int.Parse(port), folder);
}
else
{
    await ShopPage.RunAsync(args is [var other] ? int.Parse(other) : 8080);
}
