using System.Globalization;

namespace Kv.Gateway.Config;

/// <summary>Expands short host names, such as <c>etcd.default</c> in a pod, as the system resolver does (resolv.conf(5)). DnsClient does not.</summary>
/// <param name="Domains">The search domains, appended to a short name in this order.</param>
/// <param name="MinDots">A name with at least this many dots is first tried unchanged.</param>
internal sealed record DnsSearch(IReadOnlyList<string> Domains, int MinDots)
{
    private const string SystemFile = "/etc/resolv.conf";

    /// <summary>Reads the system's settings; empty if resolv.conf cannot be read.</summary>
    public static DnsSearch OfSystem()
    {
        try
        {
            return Parse(File.ReadAllText(SystemFile));
        }
        catch (Exception missing) when (missing is IOException or UnauthorizedAccessException)
        {
            return Parse("");
        }
    }

    /// <summary>Parses the last <c>search</c> (or <c>domain</c>) line and <c>options ndots:N</c>.</summary>
    public static DnsSearch Parse(string resolvConf)
    {
        var search = new DnsSearch([], 1);
        foreach (var line in resolvConf.Split('\n'))
        {
            var words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            switch (words.FirstOrDefault())
            {
                case "search" or "domain":
                    search = search with
                    {
                        Domains = [.. words.Skip(1).Select(static domain => domain.TrimEnd('.')).Where(static domain => domain.Length > 0)],
                    };
                    break;
                case "options":
                    var dots = words.LastOrDefault(static word => word.StartsWith("ndots:", StringComparison.Ordinal))?["ndots:".Length..];
                    search = int.TryParse(dots, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                        ? search with { MinDots = Math.Min(number, 15) }
                        : search;
                    break;
            }
        }

        return search;
    }

    /// <summary>Returns the fully qualified names to try, in order. A name that ends with a dot is not expanded.</summary>
    public IEnumerable<string> NamesFor(string name)
    {
        var completed = name.EndsWith('.') ? [] : Domains.Select(domain => $"{name}.{domain}.");
        var plain = name.EndsWith('.') ? name : $"{name}.";
        return name.Count(static letter => letter == '.') >= MinDots ? completed.Prepend(plain) : completed.Append(plain);
    }
}
