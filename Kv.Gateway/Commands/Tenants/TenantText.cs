using System.Globalization;
using Kv.Actors.Tenants;
using Kv.Gateway.Config;

namespace Kv.Gateway.Commands.Tenants;

/// <summary>Formats tenants for people. Scripts use <c>-w json</c>.</summary>
internal static class TenantText
{
    private static readonly (string Title, Func<TenantReport, string> Value)[] _columns =
    [
        ("Name", static tenant => tenant.Name),
        ("Size", static tenant => ByteSize.Format(tenant.Bytes)),
        ("Quota", static tenant => tenant.QuotaBytes == 0 ? "none" : ByteSize.Format(tenant.QuotaBytes)),
        ("Keys", static tenant => Number(tenant.Keys)),
        ("Leases", static tenant => Number(tenant.Leases)),
        ("Watchers", static tenant => Number(tenant.Watchers)),
        ("Connections", static tenant => Number(tenant.Connections)),
        ("Requests", static tenant => Number(tenant.Requests)),
        ("Refusals", static tenant => Number(tenant.Refusals)),
        ("Time", static tenant => Seconds(tenant.UsedSeconds)),
        ("Status", StatusOf),
    ];

    public static IEnumerable<string> Overview(IReadOnlyList<TenantReport> tenants)
    {
        var head = Array.ConvertAll(_columns, static column => column.Title.ToUpperInvariant());
        var rows = tenants.Select(static tenant => Array.ConvertAll(_columns, column => column.Value(tenant)));
        return Terminal.Table([head, .. rows]);
    }

    public static IEnumerable<string> Details(TenantReport tenant) => Terminal.Table(
    [
        ["Name", tenant.Name],
        ["Prefixes", Joined(tenant.Prefixes)],
        ["Subtrees", Joined(tenant.Subtrees)],
        ["Users", Joined(tenant.Users)],
        ["History", HistoryOf(tenant)],
        ["Shares", SharesOf(tenant)],
        .. _columns.Skip(1).Select(column => new[] { column.Title, column.Value(tenant) }),
    ]);

    private static string StatusOf(TenantReport tenant) => tenant switch
    {
        { LockedOut: { } cause } => $"locked out: {cause}",
        { Full: false, NotIsolated: { } cause } => $"not isolated: {cause}",
        { Full: false } => "ok",
        { HeldBy: { } claimant } => $"full: its history is claimed by {claimant}",
        { UsedUpShare: { } resource } => $"full: it has used its share of the {resource}",
        _ => "full",
    };

    private static string SharesOf(TenantReport tenant) => tenant is { KeyMemoryShareBytes: 0, LeaseShare: 0 }
        ? "none"
        : $"{ByteSize.Format(tenant.KeyMemoryBytes)} of {ByteSize.Format(tenant.KeyMemoryShareBytes)} of memory, {tenant.Leases} of {tenant.LeaseShare} leases";

    private static string HistoryOf(TenantReport tenant) => tenant switch
    {
        { ClaimedRevision: null } => "not claimed",
        { HistorySeconds: 0 } => $"until it compacts, from revision {tenant.ClaimedRevision}",
        _ => $"{GoDuration.Format(TimeSpan.FromSeconds(tenant.HistorySeconds))} even if it compacts, from revision {tenant.ClaimedRevision}",
    };

    private static string Joined(IReadOnlyList<string> texts) => texts.Count == 0 ? "none" : string.Join(", ", texts);

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Seconds(double seconds) => string.Create(CultureInfo.InvariantCulture, $"{seconds:0.0##}s");
}
