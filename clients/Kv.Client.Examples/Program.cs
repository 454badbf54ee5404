using Kv.Client.Examples;

// dotnet run --project clients/Kv.Client.Examples NAME [ENDPOINT]
var endpoint = args.ElementAtOrDefault(1) ?? "http://localhost:2379";
using var stop = new CancellationTokenSource();
Console.CancelKeyPress += (_, pressed) =>
{
    pressed.Cancel = true;                                       // so that leases are revoked, and others need not wait for them to expire
    stop.Cancel();
};

try
{
    await (args.FirstOrDefault() switch
    {
        "discovery" => ServiceDiscovery.RunAsync(endpoint, stop.Token),
        "configuration" => SharedConfiguration.RunAsync(endpoint, stop.Token),
        "subscribe" => PublishSubscribe.RunAsync(endpoint, stop.Token),
        "lock" => DistributedLock.RunAsync(endpoint, stop.Token),
        "election" => LeaderElection.RunAsync(endpoint, stop.Token),
        "stream" => SlowConsumer.RunAsync(endpoint, stop.Token),
        _ => Console.Out.WriteLineAsync("Name one of: discovery, configuration, subscribe, lock, election, stream."),
    });
}
catch (OperationCanceledException)
{
    Console.WriteLine("stopped");
}
