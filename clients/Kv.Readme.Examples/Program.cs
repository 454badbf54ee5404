using Akka.Actor;

namespace Kv.Readme.Examples;

/// <summary><c>dotnet run --project clients/Kv.Readme.Examples NAME</c>. The stream also takes the URLs of your own members.</summary>
internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        var running = args switch
        {
            ["cluster"] => Demonstrations.ClusterAsync(),
            ["stream"] => Demonstrations.StreamAsync(),
            ["stream", .. var members] => StreamExample.RunAsync(ActorSystem.Create("shipping"), members),
            ["extension"] => Demonstrations.ExtensionAsync(),
            _ => null,
        };
        await (running ?? Console.Error.WriteLineAsync("Name one of: cluster, stream, extension."));
        return running is null ? 2 : 0;
    }
}
