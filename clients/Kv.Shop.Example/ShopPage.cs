using System.Text;
using System.Text.Encodings.Web;

namespace Kv.Shop.Example;

/// <summary>The web page. It shows what the customers see while the user kills and restarts members.</summary>
internal static class ShopPage
{
    /// <summary>Runs until Ctrl+C.</summary>
    public static async Task RunAsync(int port)
    {
        var builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.UseUrls($"http://127.0.0.1:{port}");
        await using var app = builder.Build();
        using var members = new MemberProcesses(port);
        using var customers = new Customers(members);
        app.MapGet("/", () => Results.Content(Write(members, customers), "text/html; charset=utf-8"));
        app.MapGet("/numbers", () => customers.Numbers);
        app.MapPost("/kill/{number:int:range(1,3)}", (int number) =>
        {
            members.Kill(number);
            return Results.Redirect("/");
        });
        app.MapPost("/start/{number:int:range(1,3)}", (int number) =>
        {
            members.Start(number);
            return Results.Redirect("/");
        });
        await app.StartAsync();
        Console.WriteLine($"The shop is open: http://127.0.0.1:{port}\nCtrl+C closes it.");
        await app.WaitForShutdownAsync();
    }

    private static string Write(MemberProcesses members, Customers customers)
    {
        var numbers = customers.Numbers;
        var page = new StringBuilder($"""
            <!doctype html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="1"><title>Shopping carts</title>
            <style>body{"{"}font:16px system-ui;margin:2em;max-width:60em{"}"}
            td,th{"{"}padding:.3em 1em .3em 0;text-align:left{"}"} form{"{"}display:inline{"}"}</style>
            <h1>{numbers.Carts} shopping carts on three members</h1>
            <p><b>{numbers.Items}</b> items stored, {numbers.PerSecond} a second. Lost: <b>{numbers.Lost}</b>. Doubled: <b>{numbers.Doubled}</b>.</p>
            <table><tr><th>Member<th>Process<th>Carts<th>
            """);
        for (var number = 1; number <= MemberProcesses.Count; number++)
        {
            var id = members.IdOf(number);
            page.Append(
                $"<tr><td>{number}<td>{id?.ToString() ?? "ended"}<td>{(id is { } process ? customers.CartsOn(process) : 0)}"
                    + $"<td>{Button(id is null ? "start" : "kill", number)}");
        }

        page.Append("</table><h2>Some of them</h2><table><tr><th>Cart<th>Process<th>Items<th>The last ones");
        foreach (var cart in customers.Carts(10))
        {
            page.Append(
                $"<tr><td>{HtmlEncoder.Default.Encode(cart.Cart)}<td>{cart.Process}<td>{cart.Items.Length}"
                    + $"<td>{HtmlEncoder.Default.Encode(string.Join(", ", cart.Items.TakeLast(5)))}");
        }

        return page.Append("</table>").ToString();

        static string Button(string action, int number) => $"""<form method="post" action="/{action}/{number}"><button>{action}</button></form>""";
    }
}
