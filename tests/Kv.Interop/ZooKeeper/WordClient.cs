using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Testing;

namespace Kv.Interop.ZooKeeper;

/// <summary>Sends four-letter words to one server, and splits the replies into fields.</summary>
internal sealed record WordClient(int Port)
{
    /// <summary>The setting that allows every word.</summary>
    public const string AllWords = "four-letter-words = [\"*\", crst, dump, srst, wchc, wchp]";

    /// <summary>Waits until one of the servers is in a mode.</summary>
    public static async Task<WordClient> FindAsync(IEnumerable<int> ports, string mode)
    {
        var clients = ports.Select(static port => new WordClient(port)).ToList();
        var replies = await Eventually.ReturnsAsync(() => Task.WhenAll(clients.Select(static client => client.AskAsync("srvr"))), all => all.Any(HasMode));
        return clients[Array.FindIndex(replies, HasMode)];

        bool HasMode(string reply) => reply.Contains($"Mode: {mode}\n", StringComparison.Ordinal);
    }

    public static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public Task<string> AskAsync(string word) => WireConnection.AskAsync(Port, word, timeoutSeconds: 30);

    /// <summary>Returns the lines that have a name and a value.</summary>
    public async Task<Dictionary<string, string>> FieldsAsync(string word) => Fields(await AskAsync(word), @"(?m)^(?:zk_)?(\w.*?)(?:\t|=|: )(.*)$");

    /// <summary>Returns the fields of a session's line in <c>cons</c>.</summary>
    public async Task<Dictionary<string, string>> ConnectionAsync(PlainSession session)
    {
        var lines = (await AskAsync("cons")).Split('\n');
        return Fields(lines.Single(line => line.Contains(session.Id, StringComparison.Ordinal)), @"(\w+)=(\w+)");
    }

    /// <summary>Waits until <c>mntr</c> has a value.</summary>
    public Task ShowsAsync(string name, string value) =>
        Eventually.ReturnsAsync(() => AskAsync("mntr"), text => text.Contains($"zk_{name}\t{value}\n", StringComparison.Ordinal));

    private static Dictionary<string, string> Fields(string text, string pattern) =>
        Regex.Matches(text, pattern).ToDictionary(static field => field.Groups[1].Value, static field => field.Groups[2].Value);
}
