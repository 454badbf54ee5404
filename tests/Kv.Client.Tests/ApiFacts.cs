using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Kv.Client.Tests;

/// <summary>Lists the facts about a public API that a program can rely on. A later API that has all of them breaks no program.</summary>
/// <remarks><code>
/// public class Lock : IDisposable { public int Waiting { get; } }
///   class Lock
///   Lock : IDisposable
///   Lock is not abstract
///   Lock is not sealed
///   Lock: public int Waiting get
/// </code>
/// Attributes and the values of constants are not facts: a compiled program does not need the former or read the latter.</remarks>
internal static class ApiFacts
{
    /// <param name="api">C# declarations without bodies, as PublicApiGenerator writes them.</param>
    public static HashSet<string> Of(string api) =>
        [.. CSharpSyntaxTree.ParseText(api).GetRoot().DescendantNodes().OfType<MemberDeclarationSyntax>().SelectMany(Of)];

    private static IEnumerable<string> Of(MemberDeclarationSyntax member)
    {
        var owner = string.Join('.', member.Ancestors().Select(NameOf).OfType<string>().Reverse());
        var isVirtual = member.Modifiers.FirstOrDefault(static one => one.IsKind(SyntaxKind.VirtualKeyword));
        return isVirtual.IsKind(SyntaxKind.None)
            ? Of(owner, member)
            // Callers are unaffected.
            : Of(owner, member.WithModifiers(member.Modifiers.Remove(isVirtual))).SelectMany(static fact => new[] { fact, $"{fact} virtual" });
    }

    private static IEnumerable<string> Of(string owner, MemberDeclarationSyntax member) => member switch
    {
        BaseNamespaceDeclarationSyntax => [],
        BaseTypeDeclarationSyntax type => OfType(owner.Length > 0 ? $"{owner}.{NameOf(type)}" : NameOf(type)!, type),
        BasePropertyDeclarationSyntax { AccessorList: { } accessors } property => accessors.Accessors.Select(accessor =>
            $"{owner}: {Text(property.WithAccessorList(null))} {Text(accessor.WithSemicolonToken(default))}"),
        BaseMethodDeclarationSyntax method => [$"{owner}: {Text(method.WithBody(null).WithSemicolonToken(default))}"],
        FieldDeclarationSyntax field when field.Modifiers.Any(SyntaxKind.ConstKeyword) =>
            field.Declaration.Variables.Select(constant => $"{owner}: const {field.Declaration.Type} {constant.Identifier}"),
        _ => [$"{owner}: {Text(member)}"],
    };

    private static IEnumerable<string> OfType(string name, BaseTypeDeclarationSyntax type)
    {
        yield return $"{Kind(type)} {name}";
        foreach (var parent in type.BaseList?.Types ?? [])
        {
            yield return $"{name} : {parent}";
        }

        foreach (var limit in (type as TypeDeclarationSyntax)?.ConstraintClauses ?? [])
        {
            yield return $"{name} {limit}";
        }

        if (type is ClassDeclarationSyntax && !type.Modifiers.Any(SyntaxKind.StaticKeyword))
        {
            foreach (var kind in new[] { SyntaxKind.AbstractKeyword, SyntaxKind.SealedKeyword }.Where(kind => !type.Modifiers.Any(kind)))
            {
                yield return $"{name} is not {SyntaxFacts.GetText(kind)}";
            }
        }
    }

    private static string Kind(BaseTypeDeclarationSyntax type) => type is EnumDeclarationSyntax ? "enum" : ((TypeDeclarationSyntax)type).Keyword.Text;

    private static string? NameOf(SyntaxNode node) => node switch
    {
        BaseNamespaceDeclarationSyntax space => space.Name.ToString(),
        TypeDeclarationSyntax type => type.Identifier.Text + type.TypeParameterList,
        EnumDeclarationSyntax type => type.Identifier.Text,
        _ => null,
    };

    private static string Text(MemberDeclarationSyntax member) => member.WithAttributeLists([]).NormalizeWhitespace("", " ").ToString();

    private static string Text(AccessorDeclarationSyntax accessor) => accessor.WithAttributeLists([]).NormalizeWhitespace("", " ").ToString();
}
