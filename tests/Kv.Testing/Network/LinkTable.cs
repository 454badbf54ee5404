namespace Kv.Testing.Network;

/// <summary>The state of all links of a cluster, by direction.</summary>
internal sealed class LinkTable(IEnumerable<string> members)
{
    private readonly Dictionary<(string From, string To), LinkState> _links = members
        .SelectMany(from => members.Where(to => to != from), static (from, to) => (from, to))
        .ToDictionary(static pair => pair, static _ => new LinkState());

    /// <summary>The link from one member to another.</summary>
    public LinkState this[string from, string to] => _links[(from, to)];

    /// <summary>The links of a connection that one member has opened to another.</summary>
    public ProxyRoute Between(string caller, string called) => new(this[caller, called], this[called, caller]);

    /// <summary>All incoming and outgoing links of a member.</summary>
    public IEnumerable<LinkState> Of(string member) => _links.Where(l => l.Key.From == member || l.Key.To == member).Select(static l => l.Value);

    /// <summary>All of them.</summary>
    public IEnumerable<LinkState> All => _links.Values;
}
