using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Kv.Architecture.Tests;

/// <summary>A file's use of a type or an extension method that another folder of the same project declares.</summary>
internal sealed record FolderUse(SourceFile File, int Line, string Name, string Target)
{
    public override string ToString() => $"{File.Path}:{Line} uses {Name} of {(Target.Length == 0 ? "the project's root" : Target)}";
}

/// <summary>Finds the dependencies between the folders of a project with the compiler, because namespaces do not always follow folders.</summary>
internal static class FolderGraph
{
    /// <summary>Returns the first use of each other folder by each file of a project.</summary>
    public static IReadOnlyList<FolderUse> Of(string project)
    {
        var csproj = XDocument.Parse(SourceTree.Read($"{project}/{Path.GetFileName(project)}.csproj"));
        return Of(SourceTree.Of(project), csproj.Descendants("Using").Select(static item => item.Attribute("Include")!.Value));
    }

    /// <summary>Returns the first use of each other folder by each of the files.</summary>
    public static IReadOnlyList<FolderUse> Of(IEnumerable<SourceFile> sources, IEnumerable<string> globalUsings)
    {
        var options = new CSharpParseOptions(LanguageVersion.Preview);
        var files = sources.ToDictionary(file => CSharpSyntaxTree.ParseText(file.Text, options));
        var usings = globalUsings.Concat(["System", "System.Collections.Generic", "System.IO", "System.Linq", "System.Threading", "System.Threading.Tasks"]);
        var compilation = CSharpCompilation.Create(
            "Layers",
            [.. files.Keys, CSharpSyntaxTree.ParseText(string.Concat(usings.Select(static name => $"global using {name};")), options)],
            Directory.EnumerateFiles(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "System.*.dll")
                .Where(static path => !path.Contains(".Native", StringComparison.Ordinal))
                .Select(static path => MetadataReference.CreateFromFile(path)));

        // Binding is slow, so only the names that another folder declares are bound.
        var declaredIn = files.SelectMany(static file => DeclaredNames(file.Key).Select(name => (Name: name, file.Value.Folder)))
            .ToLookup(static declared => declared.Name, static declared => declared.Folder);
        var uses = new List<FolderUse>();
        foreach (var (tree, file) in files)
        {
            var model = compilation.GetSemanticModel(tree);
            var known = new HashSet<string> { file.Folder };
            foreach (var name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                if (declaredIn[name.Identifier.ValueText].All(known.Contains))
                {
                    continue;
                }

                // A partial type belongs to the folder of its main file, which has the shortest name. Its methods belong to the part that declares them.
                var targets = Resolve(model, name)
                    .Select(symbol => symbol.DeclaringSyntaxReferences.Select(part => files[part.SyntaxTree]).MinBy(static part => part.Name.Length)?.Folder)
                    .OfType<string>();
                uses.AddRange(targets.Where(known.Add).Select(target => new FolderUse(file, file.LineOf(name.SpanStart), name.Identifier.ValueText, target)));
            }
        }

        return uses;
    }

    /// <summary>Returns the uses that are part of a cycle between folders.</summary>
    public static IReadOnlyList<FolderUse> InCycles(IReadOnlyList<FolderUse> uses)
    {
        var targets = uses.ToLookup(static use => use.File.Folder, static use => use.Target);
        return [.. uses.Where(use => Reaches(use.Target, use.File.Folder, []))];

        bool Reaches(string from, string to, HashSet<string> seen) => from == to || (seen.Add(from) && targets[from].Any(next => Reaches(next, to, seen)));
    }

    private static IEnumerable<ISymbol> Resolve(SemanticModel model, SimpleNameSyntax name)
    {
        // Packages are not referenced, so the compiler often has only candidates for a call.
        var info = model.GetSymbolInfo(name);
        return (info.Symbol is { } symbol ? [symbol] : info.CandidateSymbols).Where(static found => found is not INamespaceSymbol);
    }

    private static IEnumerable<string> DeclaredNames(SyntaxTree tree) => tree.GetRoot().DescendantNodes(static node => node is not BlockSyntax)
        .Select(static node => node switch
        {
            BaseTypeDeclarationSyntax type => type.Identifier.ValueText,
            DelegateDeclarationSyntax type => type.Identifier.ValueText,
            MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method when first.Modifiers.Any(SyntaxKind.ThisKeyword) =>
                method.Identifier.ValueText,
            MethodDeclarationSyntax { Parent: TypeDeclarationSyntax type } method
                when type.Modifiers.Any(SyntaxKind.PartialKeyword) && type.Modifiers.Any(SyntaxKind.StaticKeyword) => method.Identifier.ValueText,
            _ => null,
        })
        .OfType<string>();
}
