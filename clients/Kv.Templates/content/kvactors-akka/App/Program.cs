using Akka.Actor;
using Akka.Hosting;
using Kv.Hosting;
using KvActors.Starter;

// The settings files lie beside the program, so it can be started from any folder.
var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.Services.AddHealthChecks();
var endpoints = builder.Configuration["Store"]?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
if (endpoints.Length > 0)
{
    // The cluster and the journal use this client. Its user and certificates come from the configuration section Kv:Client.
    builder.Services.AddKvClient(options => options.Endpoints = endpoints);
}

builder.Services.AddAkka("shop", akka =>
{
    if (endpoints.Length > 0)
    {
        // Joins a running store. Without these settings, the node takes a free port on the address through which it reaches the store.
        akka.WithKvCluster(new KvClusterOptions
        {
            Address = builder.Configuration["NodeAddress"] ?? "",
            PublicAddress = builder.Configuration["PublicNodeAddress"] ?? "",
        });
    }
    else
    {
        // Runs the store in this process, for development. The file has the settings of its only member.
        akka.WithKvNode(File.ReadAllText(Path.Combine(builder.Environment.ContentRootPath, "member.conf")));
    }

    akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
    akka.WithCarts();
});

var app = builder.Build();
app.MapProbes();
app.MapGet("/sales", (ActorSystem system) => CartSales.ReadAsync(system));
app.MapGet("/carts/{id}", (string id, IRequiredActor<Cart> carts) => AskAsync(carts, new GetCart(id)));
app.MapPut("/carts/{id}/{item}", (string id, string item, IRequiredActor<Cart> carts) => AskAsync(carts, new AddItem(id, item)));
app.Run();

// A message can be lost while its shard moves to another node. Both requests are safe to repeat.
static async Task<IResult> AskAsync(IRequiredActor<Cart> carts, ICartCommand command)
{
    try
    {
        return Results.Ok(await carts.ActorRef.Ask<CartContents>(command, TimeSpan.FromSeconds(10)));
    }
    catch (AskTimeoutException)
    {
        return Results.Problem("The cart did not answer in time. Repeat the request.", statusCode: StatusCodes.Status503ServiceUnavailable);
    }
}
