using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Ui;

/// <summary>The authors of some revisions, merged from all members. Only the member that received a change knows its author, until it restarts.</summary>
internal sealed class AuthorReport
{
    private readonly IReadOnlyList<MemberReport> _members;
    private readonly Dictionary<long, (AuthorFigures Author, ClusterMember Member)> _authors;

    /// <summary>Merges the members' replies to a request with <see cref="MemberFiguresRequest.Authors"/>.</summary>
    public AuthorReport(IReadOnlyList<MemberReport> members)
    {
        _members = members;
        _authors = members
            .SelectMany(static report => report.Figures?.Authors?.Known.Select(author => (Author: author, report.Member)) ?? [])
            .OrderBy(static known => known.Author.IsInferred)
            .DistinctBy(static known => known.Author.Revision)
            .ToDictionary(static known => known.Author.Revision);
    }

    /// <summary>Asks all members for the authors of some revisions.</summary>
    public static async Task<AuthorReport> FindAsync(MemberReports reports, IEnumerable<long> revisions) =>
        new(await reports.AskAsync(new MemberFiguresRequest { Authors = true, Revisions = { revisions } }).ConfigureAwait(false));

    /// <summary>Writes <c>by</c>: the author of a revision, or null if no member knows it.</summary>
    /// <param name="json">Takes the property.</param>
    /// <param name="revision">The revision of a change that the viewer may read.</param>
    /// <param name="viewer">Sees the client's address only as an administrator, or for a change of its own.</param>
    public void WriteAuthor(Utf8JsonWriter json, long revision, UiUser viewer)
    {
        if (!_authors.TryGetValue(revision, out var known))
        {
            json.WriteNull("by");
            return;
        }

        json.WriteStartObject("by");
        json.WriteText("user", known.Author.User.Length > 0 ? known.Author.User : null);
        json.WriteString("client", viewer.IsAdmin || viewer.Name == known.Author.User ? known.Author.Client : null);
        json.WriteString("member", known.Member.Name);
        json.WriteEndObject();
    }

    /// <summary>Writes <c>audit</c>: the names of the members that keep authors, that keep none, and that did not reply.</summary>
    /// <remarks>A member of 0.1.0 does not know the question and replies with its metrics, which include its version. That counts as no reply.</remarks>
    public void WriteSources(Utf8JsonWriter json)
    {
        json.WriteStartObject("audit");
        json.WriteStrings("on", NamesOf(static figures => figures?.Authors is not null));
        json.WriteStrings("off", NamesOf(static figures => figures is { Authors: null, Version: "" }));
        json.WriteStrings("silent", NamesOf(static figures => figures is not { Version: "" }));
        json.WriteEndObject();
    }

    private IEnumerable<string> NamesOf(Func<MemberFigures?, bool> test) => _members.Where(report => test(report.Figures))
        .Select(static report => report.Member.Name.Length > 0 ? report.Member.Name : report.Member.Id.ToString()).Order(StringComparer.Ordinal);
}
