using Kv.Gateway.Audit;
using Xunit;

namespace Kv.Gateway.Tests.Audit;

public sealed class ChangeAuthorsTests
{
    [Fact]
    public void The_oldest_authors_are_forgotten()
    {
        var authors = new ChangeAuthors(capacity: 2);
        for (var revision = 1; revision <= 3; revision++)
        {
            authors.Add(new ChangeAuthor(revision, "alice", "", IsInferred: false));
        }

        Assert.Equal([2L, 3L], authors.Find([1, 2, 3, 4]).Select(static author => author.Revision));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_delete_wins_over_a_revocation_that_claims_the_same_revision(bool isRevocationFirst)
    {
        var authors = new ChangeAuthors();
        foreach (var isRevocation in (bool[])[isRevocationFirst, !isRevocationFirst])
        {
            authors.Add(new ChangeAuthor(7, isRevocation ? "revoker" : "deleter", "", isRevocation));
        }

        Assert.Equal("deleter", Assert.Single(authors.Find([7])).User);
    }
}
